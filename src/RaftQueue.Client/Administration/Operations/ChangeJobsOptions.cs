namespace RaftQueue.Client.Administration;

/// <summary>The settings of a bulk operation.</summary>
public sealed record ChangeJobsOptions
{
    /// <summary>Must be true to confirm that an empty filter should match all jobs.</summary>
    public bool All { get; set; }

    /// <summary>The destination queue, which <see cref="BulkAction.Move"/> requires.</summary>
    public string? Destination { get; set; }

    /// <summary>
    /// The <see cref="JobCount.CountedAt"/> of a count. The change leaves out the jobs that were created after that count and,
    /// from cluster version 5, those that have failed since.
    /// </summary>
    public DateTimeOffset? CountedAt { get; set; }
}
