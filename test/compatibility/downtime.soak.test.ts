import { testAgainstLastRelease } from './last-release.ts';
import { DOWNTIME_SCENARIO } from './scenario/downtime.ts';

testAgainstLastRelease(DOWNTIME_SCENARIO);
