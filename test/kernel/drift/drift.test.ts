import { describeDrift } from './drift-tests';
import { toolReleases } from '../support/tool-releases';
import { lackingHeaderWrites } from '../support/run-scenario';
import { skipFileIf } from '../../support/where-possible';

skipFileIf(await lackingHeaderWrites());

const [own] = await toolReleases();
describeDrift(own, 1);
