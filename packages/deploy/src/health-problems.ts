import { describeHealthProblem, type HealthReport } from '@colonnade/contracts';
import type { DoctorFinding } from './doctor-finding.ts';
import type { Installation } from './installation.ts';
import { callApi } from './servers/http.ts';
import { getErrorMessage } from './text.ts';

/**
 * Repeats the report of `colonnade health` as warnings, so that it does not change doctor's exit code.
 * @param signedInSite the installation with a token for the API
 */
export async function fetchHealthAsDoctorWarnings(
  api: string,
  signedInSite: Promise<Installation>,
): Promise<DoctorFinding[]> {
  const details = await signedInSite
    .then((doctor) => callApi<HealthReport>(doctor, `${api}/health`))
    .then(({ problems, warnings = [] }) => [
      ...problems.map((problem) => `${problem.urgency}: ${describeHealthProblem(problem)}`),
      ...warnings,
    ])
    .catch((error: unknown) => [`unknown, because pillar-api gave no report: ${getErrorMessage(error)}`]);
  return details.map((detail) => ({ check: 'health', ok: true, warning: true, detail }));
}
