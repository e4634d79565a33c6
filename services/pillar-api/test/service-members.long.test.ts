import { describe } from 'node:test';
import { defineServiceMemberTests } from './service-members-suite.ts';

describe('a service as a member of collections', () => defineServiceMemberTests());
