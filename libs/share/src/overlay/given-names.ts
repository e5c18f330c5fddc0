// An endpoint in a share has names that are no DNS labels, such as `my_db`, in two forms: with
// dashes in the fields that the digest covers, and unchanged as `given`. Old stores have that too.

interface Names {
  readonly name: string;
  readonly aliases?: readonly string[] | undefined;
  readonly service?: string | undefined;
}

/** Returns the names that the endpoint's user has chosen. */
export function givenNames<Endpoint extends { readonly given?: object | undefined }>(
  endpoint: Endpoint,
): Endpoint | NonNullable<Endpoint['given']> {
  return endpoint.given ?? endpoint;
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
function labelOf(text: string): string | undefined {
  const dashed = text
    .replace(/[^a-z0-9-]+/g, '-')
    .replace(/^-+/, '')
    .slice(0, 63)
    .replace(/-+$/, '');
  return dashed === '' ? undefined : dashed;
}
