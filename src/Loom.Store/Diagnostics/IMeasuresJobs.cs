namespace Loom.Store.Diagnostics;

/// <summary>Gives the workers on a store their metrics.</summary>
internal interface IMeasuresJobs
{
    /// <summary>Null: nothing is measured.</summary>
    JobMetrics? JobMetrics { get; }
}
