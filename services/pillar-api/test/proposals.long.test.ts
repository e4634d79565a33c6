import { describe } from 'node:test';
import { defineProposalTests } from './proposals-suite.ts';

describe('approvals and the life cycle of proposals, on SQLite', () => defineProposalTests(async () => ({})));
