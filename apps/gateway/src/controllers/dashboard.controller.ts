// Serves the dashboard, which tools/build.mjs puts beside the program: one document with a strict content security policy, and
// assets whose names contain a hash of their content. The page gets its data from /v1 with a token, like any other client.

// eslint-disable-next-line skein/one-reader -- The files of the page are sent as they were built.
import { createReadStream, existsSync, readdirSync } from 'node:fs';
import { extname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { SkeinError } from '@skein/contracts';
import { builtFile, readOwnFile } from '@skein/machine';
import type { FastifyInstance } from 'fastify';
import { preferred } from '../http/preference';

/** Nothing from other origins, no inline scripts or styles, no embedding in frames. */
export const contentSecurityPolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

const headers = {
  'content-security-policy': contentSecurityPolicy,
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'permissions-policy': 'camera=(), geolocation=(), microphone=()',
  // The document must be current, since it names the current assets. The assets themselves never change.
  'cache-control': 'no-cache',
};

/** Folder of the built page; undefined if it has not been built. */
export function dashboardFolder(): string | undefined {
  const folder = fileURLToPath(builtFile('dashboard'));
  return existsSync(`${folder}/index.html`) ? folder : undefined;
}

export function mountDashboard(scope: FastifyInstance, folder: string): void {
  const document = readOwnFile(`${folder}/index.html`);
  scope.get('/', (_request, reply) =>
    reply.headers(headers).type('text/html; charset=utf-8').send(document),
  );
  // Only files that existed at the start are served, by exact name, so a request cannot reach other paths.
  const names = new Set(readdirSync(`${folder}/assets`));
  scope.get<{ Params: { name: string } }>('/assets/:name', (request, reply) => {
    const { name } = request.params;
    const mediaType = mediaTypes[extname(name)];
    if (mediaType === undefined || !names.has(name))
      throw new SkeinError('route_not_found', `Path ${request.url} not found`);
    const form = compressedForm(request.headers['accept-encoding'], name, names);
    if (form !== undefined) void reply.header('content-encoding', form.encoding);
    return reply
      .headers({ 'cache-control': 'public, max-age=31536000, immutable', vary: 'accept-encoding' })
      .type(mediaType)
      .send(createReadStream(`${folder}/assets/${form?.name ?? name}`));
  });
}

const mediaTypes: Readonly<Record<string, string>> = {
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

/** The compressed form that the browser prefers, of those that were built. If it has no preference, the smaller one. */
function compressedForm(
  accepted: string | string[] | undefined,
  name: string,
  names: ReadonlySet<string>,
): { readonly name: string; readonly encoding: string } | undefined {
  const forms = [
    { name: `${name}.br`, encoding: 'br' },
    { name: `${name}.gz`, encoding: 'gzip' },
  ].filter((form) => names.has(form.name));
  const encodings = forms.map(({ encoding }) => encoding);
  const encoding = preferred(accepted, encodings);
  return forms.find((form) => form.encoding === encoding);
}
