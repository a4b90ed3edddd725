using Hangfire.States;
using Microsoft.Extensions.Logging;

namespace RaftQueue.Hangfire;

/// <summary>
/// Ends a state change that makes an unsupported storage call, which Hangfire's worker would repeat for 45 seconds. A job that
/// has not started fails, and a job that has run keeps its outcome.
/// </summary>
internal sealed class FailFastStateChanger(IBackgroundJobStateChanger inner, ILogger logger) : IBackgroundJobStateChanger
{
    public IState ChangeState(StateChangeContext context)
    {
        try
        {
            return inner.ChangeState(context);
        }
        catch (Exception exception)
            when (Unsupported.IsCauseOf(exception) && context.Connection is StorageConnection { Leased: { } leased })
        {
            IState state = context.NewState is ProcessingState ? new FailedState(exception) : context.NewState;
            logger.LogError(
                exception,
                "A state filter failed, so job {JobId} enters the state {State}",
                leased.JobId,
                state.Name
            );
            leased.Apply(new StateChange(leased.JobId) { State = state });
            return state;
        }
    }
}
