// Schemas that many contracts share: ids, names and addresses. They check the form only; the services check the
// meaning.

import { longestEndpointName } from '@skein/share';
import * as z from 'zod';
import { withMaxEntries } from './maximums';
import { whyUnusable } from './usable-name';

export { addressSchema, cidrSchema, macSchema } from '@skein/share';
export { endpointNameSchema, idSchema, nameSchema } from '@skein/share';

/** The name of a new network. Stored names may be older than some of these rules. */
export const newNetworkNameSchema = z
  .string()
  .trim()
  .regex(/^[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?$/, 'expected a–z 0–9 -, at most 63')
  .toLowerCase()
  .superRefine((name, context) => {
    // Endpoints are found under the network's name: with a network '10', 'web.10' would not be a valid host name in a
    // URL.
    const reason = /^(\d+|0x[0-9a-f]*)$/.test(name)
      ? `'${name}' is a number, and names that end in a number are read as addresses: add a letter, such as 'net-${name}'`
      : whyUnusable(name);
    if (reason !== null) context.addIssue(reason);
  });

/** The name that a reference to a network means. Compose writes `shop_default` for `shop-default`. */
export function networkNameIn(reference: string): string {
  return reference.toLowerCase().replaceAll('_', '-');
}

/** An existing name, in any letter case. */
export const anyCaseNameSchema = z
  .string()
  .trim()
  .max(longestEndpointName)
  .regex(
    /^[A-Za-z0-9_-]{1,63}(\.[A-Za-z0-9_-]{1,63})*$/,
    'expected a–z 0–9 _ - and dots between them, at most 63 characters between dots',
  )
  .toLowerCase();

/** A new name for an endpoint. Stored names may be older than some of these rules. */
export const newEndpointNameSchema = anyCaseNameSchema.superRefine((name, context) => {
  const reason = whyUnusable(name);
  if (reason !== null) context.addIssue(reason);
});

/** A name or id that refers to something existing. */
export const referenceSchema = z.string().min(1).max(longestEndpointName);

/** A requested MAC address, in any letter case and in the notations of Linux, Windows and Cisco. */
export const newMacSchema = z
  .string()
  .trim()
  .regex(
    /^[0-9A-Fa-f]{2}([:-][0-9A-Fa-f]{2}){5}$|^[0-9A-Fa-f]{4}(\.[0-9A-Fa-f]{4}){2}$/,
    'expected a MAC address, as in 02:42:0a:00:00:05',
  )
  .overwrite(
    (text) =>
      text
        .toLowerCase()
        .match(/[0-9a-f]{2}/g)
        ?.join(':') ?? text,
  );
export const labelsSchema = z.record(z.string().min(1).max(128), z.string().max(1024));
/** More than fit into the labels of an endpoint. Stored labels may be older than this limit. */
const maxLabels = 10_000;
export const givenLabelsSchema = withMaxEntries(labelsSchema, maxLabels);
/** Null removes a label. */
export const labelChangesSchema = withMaxEntries(
  z.record(labelsSchema.keyType, labelsSchema.valueType.nullable()),
  maxLabels,
);
/** A label of a host that only a manager sets. A selector can name each: it has no comma, and no space at its ends. */
export const trustedLabelSchema = {
  name: z.string().regex(/^[A-Za-z0-9][\w./-]{0,62}$/, 'expected up to 63 of A–Z a–z 0–9 _ . / -'),
  value: z.string().regex(/^[\w./:-]{0,63}$/, 'expected up to 63 of A–Z a–z 0–9 _ . / : -'),
};
export const maxTrustedLabels = 32;
export const trustedLabelsSchema = withMaxEntries(
  z.record(trustedLabelSchema.name, trustedLabelSchema.value),
  maxTrustedLabels,
  `expected at most ${maxTrustedLabels} labels`,
);
/** A revision of the store, starting at 1. 0 means before the first one. */
export const revisionSchema = z.int().min(0);
/** Milliseconds since the epoch, by the clock of the store's leader. Shown to people, never used for ordering. */
export const timeSchema = z.int().min(0);
