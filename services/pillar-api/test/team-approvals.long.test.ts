import { describe } from 'node:test';
import { defineTeamApprovalTests } from './team-approvals-suite.ts';

describe('approvals by teams that have only API tokens', () => defineTeamApprovalTests());
