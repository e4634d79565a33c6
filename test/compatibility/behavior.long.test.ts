import { testAgainstLastRelease } from './last-release.ts';
import { SHORT_SCENARIO } from './scenario/short.ts';

testAgainstLastRelease(SHORT_SCENARIO);
