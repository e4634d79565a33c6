import { testAgainstLastRelease } from './last-release.ts';
import { UPGRADE_SCENARIO } from './scenario/upgrade.ts';

testAgainstLastRelease(UPGRADE_SCENARIO);
