// Completes or fails an external job, in place of the sender of its event.
import { html } from '../lib/preact.js';
import { change } from '../api.js';
import { Field, FormButton, jsonOf } from '../form-dialog.js';

export function ExternalButtons({ job, path, refresh }) {
  const send = async (body) => {
    await change('POST', `${path}/complete`, body);
    await refresh();
  };
  const isOffered = job.state === 'blocked';
  return html`
    <${FormButton} name="Complete" look="main" isOffered=${isOffered} title="Complete this job?" yes="Complete job"
      text="The job will succeed, and the jobs that wait for it will receive its result."
      submit=${({ result }) => send(result.trim() ? `{"result":${jsonOf(result)}}` : {})}>
      <${Field} label="Result (JSON, optional)" name="result" as="textarea" rows="4" />
    <//>
    <${FormButton} name="Fail" look="danger" isOffered=${isOffered} title="Fail this job?" yes="Fail job" kind="danger"
      text="The job will be dead. The jobs that wait for it will die too, unless they handle the failure."
      submit=${({ error }) => send({ error })}>
      <${Field} label="Error" name="error" as="textarea" rows="4" required />
    <//>`;
}
