import { defineModelTest } from './model/suite.ts';

defineModelTest(4000);
