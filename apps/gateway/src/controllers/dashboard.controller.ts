// Serves the dashboard, which tools/build.mjs puts beside the program: one document with a strict content security policy, and
// assets whose names contain a hash of their content. The page gets its data from /v1 with a token, like any other client.

// eslint-disable-next-line skein/one-reader -- The files of the page are sent as they were built.
import { createReadStream, existsSync, readdirSync } from 'node:fs';
import { extname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Controller, Get, Headers, Param, Res } from '@nestjs/common';
import { SkeinError } from '@skein/contracts';
import { builtFile, readOwnFile } from '@skein/machine';
import type { FastifyReply } from 'fastify';
import { homePage, htmlType } from '../http/pages';
import { preferredEncoding } from '../http/preference';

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

@Controller()
export class DashboardController {
  readonly #folder = fileURLToPath(builtFile('dashboard'));
  /** Undefined if the page has not been built. */
  readonly #document: string | undefined;
  /** Only files that existed at the start are served, by exact name, so a request cannot reach other paths. */
  readonly #names: ReadonlySet<string> = new Set();

  constructor() {
    if (!existsSync(`${this.#folder}/index.html`)) return;
    this.#document = readOwnFile(`${this.#folder}/index.html`);
    this.#names = new Set(readdirSync(`${this.#folder}/assets`));
  }

  @Get()
  page(@Res({ passthrough: true }) reply: FastifyReply): string {
    void reply.type(htmlType).headers(this.#document === undefined ? {} : headers);
    return this.#document ?? homePage();
  }

  @Get('assets/:name')
  asset(
    @Param('name') name: string,
    @Headers('accept-encoding') accepted: string | undefined,
    @Res() reply: FastifyReply,
  ): void {
    const mediaType = mediaTypes[extname(name)];
    if (mediaType === undefined || !this.#names.has(name))
      throw new SkeinError('route_not_found', `Asset ${name} not found`);
    const form = compressedForm(accepted, name, this.#names);
    if (form !== undefined) void reply.header('content-encoding', form.encoding);
    void reply
      .headers({ 'cache-control': 'public, max-age=31536000, immutable', vary: 'accept-encoding' })
      .type(mediaType)
      .send(createReadStream(`${this.#folder}/assets/${form?.name ?? name}`));
  }
}

const mediaTypes: Readonly<Record<string, string>> = {
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};

/** The compressed form that the browser prefers, of those that were built. If it has no preference, the smaller one. */
function compressedForm(
  accepted: string | undefined,
  name: string,
  names: ReadonlySet<string>,
): { readonly name: string; readonly encoding: string } | undefined {
  const forms = [
    { name: `${name}.br`, encoding: 'br' },
    { name: `${name}.gz`, encoding: 'gzip' },
  ].filter((form) => names.has(form.name));
  const encodings = forms.map(({ encoding }) => encoding);
  const encoding = preferredEncoding(accepted, encodings);
  return forms.find((form) => form.encoding === encoding);
}
