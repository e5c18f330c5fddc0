// The result of every parser in this library: the value, or the reason why the text is invalid. Text comes from users
// and files, so errors are returned with a message for them and not thrown. `required` is for text that Skein itself
// has written.

export type ParseReason =
  | 'empty'
  | 'not_an_address'
  | 'octet_count'
  | 'octet_range'
  | 'leading_zero'
  | 'group_count'
  | 'group_range'
  | 'zone_not_allowed'
  | 'prefix_missing'
  | 'prefix_malformed'
  | 'prefix_too_long'
  | 'host_bits_set'
  | 'not_a_mac'
  | 'mac_multicast';

export interface Refused {
  readonly ok: false;
  readonly reason: ParseReason;
  /** A sentence for users. */
  readonly message: string;
}
export type Parsed<Value> = { readonly ok: true; readonly value: Value } | Refused;

export function parsed<Value>(value: Value): Parsed<Value> {
  return { ok: true, value };
}

export function refused(reason: ParseReason, message: string): Refused {
  return { ok: false, reason, message };
}

/** The value of text that was validated before. Throws if it is invalid, which is a bug. */
export function required<Value>(result: Parsed<Value>): Value {
  if (!result.ok) throw new Error(`expected validated text: ${result.message}`);
  return result.value;
}
