import { skipWithoutSalt } from '@colonnade/test-support/python';
import { testAgainstLastRelease } from './last-release.ts';
import { SALT_SCENARIO } from './scenario/salt.ts';

testAgainstLastRelease(SALT_SCENARIO, await skipWithoutSalt());
