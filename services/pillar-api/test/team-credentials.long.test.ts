import { describe } from 'node:test';
import { defineTeamCredentialTests } from './team-credentials-suite.ts';

describe('credentials with team roles', () => defineTeamCredentialTests());
