import './pipeline-model.long.test.ts';
