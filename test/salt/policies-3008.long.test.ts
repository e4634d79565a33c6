import { describePolicies } from './policies-suite.ts';

await describePolicies('3008', { isThorough: false });
