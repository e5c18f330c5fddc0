// The variables of containers that a network passes on to proxies. Every command loads this file, so it does without the schemas.

export const variableNames = { maxLength: 1_024, pattern: /^([\w.-]+(,[\w.-]+)*)?$/ } as const;

/** Accepts spaces too, and sorts the names, so that hosts that declare them in another order agree. Undefined if the text is invalid. */
export function parseVariableNames(text: string): string | undefined {
  const names = [...new Set(text.split(/[\s,]+/).filter(Boolean))].sort().join(',');
  return names.length <= variableNames.maxLength && variableNames.pattern.test(names)
    ? names
    : undefined;
}
