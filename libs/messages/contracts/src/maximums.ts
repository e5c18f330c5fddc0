// Maximums that the schema library lacks. Each shows in the JSON schema, where a test looks for it.

import * as z from 'zod';
import { jsonBytes } from './message-size';

export function withMaxEntries<Schema extends z.ZodRecord>(
  schema: Schema,
  most: number,
  message = `must have at most ${most} entries`,
): Schema {
  return schema
    .refine((entries) => Object.keys(entries).length <= most, message)
    .meta({ maxProperties: most });
}

/** Limits a value as a whole, as JSON. */
export function withMaxBytes<Schema extends z.ZodType>(schema: Schema, most: number): Schema {
  return schema
    .refine((value) => jsonBytes(value) <= most, `must have at most ${most} bytes`)
    .meta({ 'x-maxBytes': most });
}

/** For a report that must not be refused, such as a heartbeat: a longer text loses its end. */
export const cutText = (most: number) =>
  z
    .string()
    .overwrite((text) => text.slice(0, most))
    .max(most);
