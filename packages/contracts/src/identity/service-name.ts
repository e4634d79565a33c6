import { z } from 'zod';

export const zServiceName = z
  .string()
  .regex(
    /^[a-z][a-z0-9-]{0,47}$/u,
    'a service name must be 1–48 characters from a–z 0–9 - and begin with a letter',
  );
