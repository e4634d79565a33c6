// Also with an old `cryptography`, and with a fresh seed.
import './unit.test.ts';
