// Runs the policy tests on Salt 3006, with a shared file of the maximum size.
import './policies.long.test.ts';
