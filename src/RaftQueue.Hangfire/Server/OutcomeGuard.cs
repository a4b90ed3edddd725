using Hangfire.Common;
using Hangfire.Server;
using Hangfire.States;
using Hangfire.Storage;
using Microsoft.Extensions.Logging;

namespace RaftQueue.Hangfire;

/// <summary>
/// Provides filters that cannot change the outcome of a finished run by making a call that the storage does not support. Such a
/// call is logged and ends only the filter that made it, so the other filters still decide about retries.
/// </summary>
internal sealed class OutcomeGuard(IJobFilterProvider inner, ILogger logger) : IJobFilterProvider
{
    public IEnumerable<JobFilter> GetFilters(HangfireJob job) =>
        inner.GetFilters(job).Select(filter => new JobFilter(new Guarded(filter.Instance, logger), filter.Scope, filter.Order));

    private sealed class Guarded(object filter, ILogger logger)
        : IServerFilter,
            IServerExceptionFilter,
            IElectStateFilter,
            IApplyStateFilter
    {
        public void OnPerforming(PerformingContext context) => (filter as IServerFilter)?.OnPerforming(context);

        public void OnPerformed(PerformedContext context) =>
            Call<IServerFilter>(context.BackgroundJob.Id, ProcessingState.StateName, each => each.OnPerformed(context));

        public void OnServerException(ServerExceptionContext context) =>
            Call<IServerExceptionFilter>(context.BackgroundJob.Id, ProcessingState.StateName, each =>
                each.OnServerException(context)
            );

        public void OnStateElection(ElectStateContext context) =>
            Call<IElectStateFilter>(context.BackgroundJob.Id, context.CurrentState, each => each.OnStateElection(context));

        public void OnStateApplied(ApplyStateContext context, IWriteOnlyTransaction transaction) =>
            Call<IApplyStateFilter>(context.BackgroundJob.Id, context.OldStateName, each =>
                each.OnStateApplied(context, transaction)
            );

        public void OnStateUnapplied(ApplyStateContext context, IWriteOnlyTransaction transaction) =>
            Call<IApplyStateFilter>(context.BackgroundJob.Id, context.OldStateName, each =>
                each.OnStateUnapplied(context, transaction)
            );

        private void Call<T>(string jobId, string? currentState, Action<T> call)
        {
            try
            {
                if (filter is T typed)
                    call(typed);
            }
            catch (Exception exception) when (currentState == ProcessingState.StateName && Unsupported.IsCauseOf(exception))
            {
                logger.LogError(
                    exception,
                    "The filter {Filter} failed after job {JobId} had run, and the job keeps its outcome.",
                    filter.GetType().FullName,
                    jobId
                );
            }
        }
    }
}
