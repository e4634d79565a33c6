import { unseenFailures } from '../api/action.ts';
import { user } from '../api/client.ts';
import { hasOfferedUpdates, openFormCount } from '../api/follow.ts';
import { refreshScreen } from '../api/load.ts';
import { Button, ShowUpdatesButton } from '../components/controls.tsx';
import { ActionError } from '../components/states.tsx';

/** Shows what no screen can: failures whose form is gone, and updates that wait for the user's consent. */
export function Notices() {
  const dismiss = (failure: unknown) => {
    unseenFailures.value = unseenFailures.value.filter((other) => other !== failure);
  };
  return (
    <div class="notices">
      {unseenFailures.value
        .filter(({ sub }) => sub === user.value?.sub)
        .map((failure) => (
          <div key={failure} class="failure">
            <ActionError error={failure.error} subject={failure.label} />
            <Button onClick={() => dismiss(failure)}>Dismiss</Button>
          </div>
        ))}
      <ShowUpdatesButton
        text={hasOfferedUpdates.value && openFormCount.value === 0 && 'Something changed. Show it'}
        onShow={refreshScreen}
      />
    </div>
  );
}
