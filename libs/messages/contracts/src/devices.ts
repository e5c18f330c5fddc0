// Requests about devices: endpoints that enter their network by WireGuard. No request or answer has
// a private key.

import { deviceLimits, publicKeySchema } from '@skein/share';
import * as z from 'zod';
import { authorSchema } from './author';
import { agentContract, registryContract } from './contract';
import { programmedShape } from './faults';
import { withMaxEntries } from './maximums';
import {
  addressSchema,
  cidrSchema,
  endpointNameSchema,
  idSchema,
  labelsSchema,
  nameSchema,
  newEndpointNameSchema,
  referenceSchema,
  revisionSchema,
  timeSchema,
} from './names';
import { page, pageReply } from './page';

const waitMs = z.int().min(0).max(30_000).default(3_000);
const { labelsOfDevice } = deviceLimits;
/** The end of the year 2199. The kernel counts nanoseconds in 64 bits. */
const latestExpiry = 7_258_118_399_999;

export const deviceSpecSchema = z.strictObject({
  name: newEndpointNameSchema,
  publicKey: z
    .string()
    .max(256)
    .trim()
    .pipe(publicKeySchema)
    .meta({ description: 'As `wg pubkey` prints it.' }),
  host: referenceSchema.optional().meta({
    description:
      "The host through which it enters. Default: that of the network's other devices, or a manager.",
  }),
  port: z.int().min(1).max(65_535).optional().meta({
    description: 'The UDP port on that host, which all its devices of the network share.',
  }),
  labels: withMaxEntries(
    labelsSchema,
    labelsOfDevice,
    `a device has at most ${labelsOfDevice} labels`,
  ).optional(),
  expiresAt: timeSchema
    .min(1)
    .max(latestExpiry, 'expected a time before the year 2200')
    .nullable()
    .optional()
    .meta({
      description: 'In milliseconds since the epoch. Null: never, as for a new device without it.',
    }),
});
export type DeviceSpec = z.output<typeof deviceSpecSchema>;

const peerStatusSchema = z.object({
  /** Absent: there was none since the host has created its interface. */
  lastHandshakeAt: timeSchema.optional(),
  /** The `address:port` from which the device has sent last. */
  from: z.string().optional(),
});

export const deviceViewSchema = peerStatusSchema.extend({
  /** The id of its endpoint. */
  id: idSchema,
  network: nameSchema,
  name: endpointNameSchema,
  /** The name of the host through which it enters. */
  host: z.string(),
  port: z.int(),
  publicKey: publicKeySchema,
  addresses: z.array(cidrSchema),
  labels: labelsSchema,
  createdAt: timeSchema,
  /** Who has added it. */
  author: authorSchema.optional(),
  expiresAt: timeSchema.optional(),
  state: z.enum(['connected', 'idle', 'expired', 'failed', 'unknown']).meta({
    description:
      '`connected`: it had a handshake within three minutes. `failed`: its host cannot let it in. `unknown`: its host does not answer.',
  }),
  revision: revisionSchema,
});
export type DeviceView = z.output<typeof deviceViewSchema>;

/** All that a configuration file of WireGuard needs, apart from the private key. */
const deviceSettingsSchema = z.object({
  addresses: z.array(cidrSchema),
  /** The name server, and then the search domain. */
  dns: z.array(z.string()),
  mtu: z.int(),
  hostKey: publicKeySchema,
  hostAddress: addressSchema,
  port: z.int(),
  allowedIps: z.array(cidrSchema),
});
export type DeviceSettings = z.output<typeof deviceSettingsSchema>;

const programmed = {
  revision: revisionSchema,
  ...programmedShape,
};

export const addDeviceContract = registryContract('add-device', {
  description:
    'Adds a device. For a device with this name and key, changes the labels and the expiry that are given.',
  request: deviceSpecSchema.extend({
    network: referenceSchema,
    /** The id for a new endpoint. With it, a late repetition cannot add a removed device again. */
    endpointId: idSchema.optional(),
    waitMs,
  }),
  reply: z.object({
    device: deviceViewSchema,
    settings: deviceSettingsSchema,
    isNew: z.boolean(),
    ...programmed,
  }),
  idempotent: true,
  onTimeout: 'unknown_outcome',
  timeoutMs: 15_000,
});

export const removeDeviceContract = registryContract('remove-device', {
  description: 'Removes a device, and waits until its host no longer lets it in.',
  request: z.strictObject({
    network: referenceSchema,
    device: referenceSchema,
    /** An id chosen by the caller. It makes the request safe to repeat. */
    command: idSchema.optional(),
    waitMs,
  }),
  reply: z.object({
    /** Its host, if that has not confirmed the removal. The device may still get in there. */
    unconfirmedHost: z.string().optional(),
    ...programmed,
  }),
  idempotent: true,
  onTimeout: 'unknown_outcome',
  timeoutMs: 15_000,
});

export const listDevicesContract = registryContract('list-devices', {
  description: 'Lists the devices of one network or of all, with their last handshakes.',
  request: z.strictObject({ network: referenceSchema.optional(), ...page }),
  reply: z.object({ devices: z.array(deviceViewSchema), ...pageReply }),
  idempotent: true,
});

export const deviceKeyContract = agentContract('device-key', {
  description:
    "Returns the public half of this host's key for devices. Makes the key if it has none.",
  request: z.strictObject({}),
  reply: z.object({ publicKey: publicKeySchema }),
  idempotent: true,
});

export const devicePeersContract = agentContract('device-peers', {
  description: 'Lists the devices that the kernel of this host lets into a network.',
  request: z.strictObject({ vni: z.int().min(1).max(0xffffff) }),
  reply: z.object({ peers: z.array(peerStatusSchema.extend({ publicKey: z.string() })) }),
  idempotent: true,
});
export type DevicePeer = z.output<typeof devicePeersContract.reply>['peers'][number];
