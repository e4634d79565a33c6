// The same sign-ins, at Keycloak.
import './sign-in.long.test.ts';
