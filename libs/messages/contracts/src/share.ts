// A host's share of the committed state, which the registry sends and the agent programs.
// libs/share declares its items, and derives and compares shares.

import * as z from 'zod';

export {
  shareDeltaSchema,
  shareEndpointSchema,
  shareSchema,
  shareServiceSchema,
  type Share,
  type ShareDelta,
  type SharedEndpoint as ShareEndpoint,
  type SharedNetwork as ShareNetwork,
  type SharedRecord as ShareRecord,
  type SharedRule as ShareRule,
  type SharedService as ShareService,
} from '@skein/share';

/** Digest of a share, in hexadecimal. Does not depend on the order of items. */
export const digestSchema = z.string().max(256);
