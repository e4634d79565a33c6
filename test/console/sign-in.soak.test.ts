// Runs the same sign-in tests against Keycloak.
import './sign-in.long.test.ts';
