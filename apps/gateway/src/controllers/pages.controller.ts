// The documentation that the gateway serves: operations, errors and the OpenAPI document. It needs no token.

import { Controller, Get, Header } from '@nestjs/common';
import { tryOr } from '@skein/basics';
import { parseErrorHelp, type ErrorHelp } from '@skein/contracts';
import { builtFile, readOwnFile } from '@skein/machine';
import { openApiDocument } from '../routes/openapi';
import { errorsPage, htmlType, operationsPage } from '../http/pages';
import { routes } from './index';

@Controller()
export class PagesController {
  @Get('docs')
  @Header('content-type', htmlType)
  operations(): string {
    return operationsPage(routes);
  }

  @Get('docs/errors')
  @Header('content-type', htmlType)
  errors(): string {
    return errorsPage(readErrorHelp());
  }

  @Get('openapi.json')
  openApi(): Promise<object> {
    return openApiDocument(routes);
  }
}

/** docs/reference/errors.md is beside dist/, in a checkout and in an image. Without it, the error page shows only the codes. */
function readErrorHelp(): readonly ErrorHelp[] {
  return tryOr(() => parseErrorHelp(readOwnFile(builtFile('../docs/reference/errors.md'))), []);
}
