import { describeDrift } from './drift-tests';
import { toolReleases } from './tool-releases';

const [own] = await toolReleases();
describeDrift(own, 1);
