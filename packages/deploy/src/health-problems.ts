import { describeHealthProblem, type HealthReport } from '@colonnade/contracts';
import type { DoctorFinding } from './doctor-finding.ts';
import type { Installation } from './installation.ts';
import { callApi } from './servers/http.ts';
import { getErrorMessage } from './text.ts';

/**
 * Repeats the report of `colonnade health` as warnings, so that it does not change doctor's exit code. Only a
 * master that has gone silent fails, because every server can pass its checks while Salt finds none of them.
 * @param signedInSite the installation with a token for the API
 */
export async function fetchHealthAsDoctorWarnings(
  api: string,
  signedInSite: Promise<Installation>,
): Promise<DoctorFinding[]> {
  const toRow = (detail: string, ok = true): DoctorFinding => ({ check: 'health', ok, warning: ok, detail });
  return await signedInSite
    .then((doctor) => callApi<HealthReport>(doctor, `${api}/health`))
    .then(({ problems, warnings = [] }) => [
      ...problems.map((problem) =>
        toRow(
          `${problem.urgency}: ${describeHealthProblem(problem)}`,
          problem.check !== 'master_reports' || problem.urgency !== 'now',
        ),
      ),
      ...warnings.map((warning) => toRow(warning)),
    ])
    .catch((error: unknown) => [
      toRow(`unknown, because pillar-api gave no report: ${getErrorMessage(error)}`),
    ]);
}
