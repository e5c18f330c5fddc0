import { describeDrift } from './drift-tests';
import { toolReleases } from '../support/tool-releases';

const [own] = await toolReleases();
describeDrift(own, 1);
