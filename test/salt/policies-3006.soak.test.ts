// The same on Salt 3006, with a shared file of the largest size.
import './policies.long.test.ts';
