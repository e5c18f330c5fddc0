// Names that are no DNS labels, as in `my_db`, for programs of release 0.1, which refuse a record with such a name: it is stored and sent
// in both forms, with dashes where they look for it, and unchanged as `given`. Invariant (P1): after a return to that release, the
// endpoint is still there for it, and its addresses are not free.

interface Names {
  readonly name: string;
  readonly aliases?: readonly string[] | undefined;
  readonly service?: string | undefined;
}

/** A record as it was before `withLabels`. */
export function withGivenNames(record: object): object {
  const { given, ...others } = record as { given?: object };
  return given === undefined ? record : { ...others, ...given };
}

/** The record itself if all of its names are labels. */
export function withLabels<Record extends Names>(record: Record): Record {
  const { name, aliases, service } = record;
  if ([name, ...(aliases ?? []), service ?? name].every((each) => label.test(each))) return record;
  const given = {
    name,
    ...(aliases === undefined ? {} : { aliases }),
    ...(service === undefined ? {} : { service }),
  };
  return {
    ...record,
    name: labelOf(name) ?? 'unnamed',
    ...(aliases === undefined ? {} : { aliases: aliases.flatMap((each) => labelOf(each) ?? []) }),
    ...(service === undefined ? {} : { service: labelOf(service) }),
    given,
  };
}

const label = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/;

/** `proj_web.1` becomes `proj-web-1`. Undefined if nothing is left. */
export function labelOf(text: string): string | undefined {
  const dashed = text
    .replace(/[^a-z0-9-]+/g, '-')
    .replace(/^-+/, '')
    .slice(0, 63)
    .replace(/-+$/, '');
  return dashed === '' ? undefined : dashed;
}
