import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { testAgainstLastRelease } from './last-release.ts';
import { DEPLOY_FILES_SCENARIO } from './scenario/deploy-files.ts';

testAgainstLastRelease(DEPLOY_FILES_SCENARIO, skipWithoutPrograms('openssl'));
