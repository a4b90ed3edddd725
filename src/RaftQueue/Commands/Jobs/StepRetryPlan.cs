using RaftQueue.Client;

namespace RaftQueue.Commands;

/// <summary>
/// Edits a resume state for a retry from a step. The dashboard's <c>resume/step-retry.js</c> does the same, and both are tested
/// with <c>step-retries.json</c>.
/// </summary>
/// <param name="Finished">The later steps whose results the new state lacks.</param>
/// <param name="Rejection">Why the retry is impossible, or null.</param>
internal sealed record StepRetryPlan(ResumeDocument State, string[] Finished, string? Rejection = null)
{
    public static StepRetryPlan Of(ResumeDocument state, string name)
    {
        string key = Keys.Step(name);
        if (FindRejection(state, key) is { } rejection)
            return new(state, [], rejection);

        (HashSet<string> failed, HashSet<string> later) = ([], []);
        Collect(state, key, failed, later);

        // A cursor that was only opened has no number.
        if (later.FirstOrDefault(each => Keys.KindOf(each) != "step" && state.After.TryGet(each, out _)) is { } barrier)
            return new(state, [], $"The {Keys.Describe(barrier)} followed the error, and cannot be repeated. Enqueue a new job.");

        ResumeDocument edited = state.WithoutHistory([.. failed.Concat(later).Where(IsStep).Select(Keys.NameOf)]) with
        {
            Steps = state.Steps.Without(IsLater),
            Contains = state.Contains.Without(later.Contains),
            After = state.After.Without(later.Contains),
        };
        return new(edited, [.. state.Steps.Entries.Select(step => step.Name).Where(IsLater)]);

        bool IsLater(string step) => later.Contains(Keys.Step(step));
    }

    private static string? FindRejection(ResumeDocument state, string key)
    {
        if (FailureOf(state, key) is not { } failure)
            return $"The {Keys.Describe(key)} has no stored error. A plain retry runs the steps that have no result or error.";
        if (OuterOf(state, key) is { } outer && FailureOf(state, outer) is not null)
            return $"The {Keys.Describe(key)} is inside the {Keys.Describe(outer)}. Retry from that step.";
        int number = state.After.GetOrDefault(key);
        return failure.Continued && !state.After.Entries.Any(call => call.Value > number)
            ? "The worker did not record which steps followed the error. Enqueue a new job."
            : null;
    }

    /// <summary>Adds the steps that failed together with a step, and the calls that followed their errors.</summary>
    private static void Collect(ResumeDocument state, string key, HashSet<string> failed, HashSet<string> later)
    {
        int number = state.After.GetOrDefault(key);
        foreach (string sibling in SiblingsOf(state, key))
        {
            int own = state.After.GetOrDefault(sibling);
            if (own > number)
                later.UnionWith(state.Expand([sibling]));
            if (own != number || FailureOf(state, sibling) is not { } failure || !failed.Add(sibling))
                continue;

            // An enclosing step stores a copy of the error that has left it. Its body has handled any earlier ones.
            string? cause = state
                .KeysIn(sibling)
                .LastOrDefault(inner =>
                    FailureOf(state, inner) is { } other && (other.Type, other.Message) == (failure.Type, failure.Message)
                );
            if (cause is not null)
                Collect(state, cause, failed, later);
        }
    }

    private static IEnumerable<string> SiblingsOf(ResumeDocument state, string key)
    {
        if (OuterOf(state, key) is { } outer)
            return state.KeysIn(outer);
        IEnumerable<string> failed = state.Failures.Entries.Select(step => Keys.Step(step.Name));
        IEnumerable<string> inner = state.Contains.Entries.SelectMany(each => each.Value);
        return failed.Concat(state.After.Entries.Select(call => call.Name)).Except(inner, StringComparer.Ordinal);
    }

    private static string? OuterOf(ResumeDocument state, string key) =>
        state.Contains.Entries.FirstOrDefault(outer => outer.Value.Contains(key)).Name;

    private static StoredFailure? FailureOf(ResumeDocument state, string key) =>
        IsStep(key) ? state.Failures.GetOrDefault(Keys.NameOf(key)) : null;

    private static bool IsStep(string key) => Keys.KindOf(key) == "step";
}
