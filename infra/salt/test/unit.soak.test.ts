// Also with an old `cryptography`, with more tests on the oldest `redis`, and with a fresh seed.
import './unit.long.test.ts';
