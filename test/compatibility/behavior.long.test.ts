import { testAgainstLastRelease } from './last-release.ts';
import { SHORT } from './scenario/short.ts';

testAgainstLastRelease(SHORT);
