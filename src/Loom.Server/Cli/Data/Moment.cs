namespace Loom.Server.Cli.Data;

/// <summary>A point in the past that the user has named by its time or by its revision. At most one of them is set.</summary>
internal readonly record struct Moment(DateTimeOffset? Time, long? Revision)
{
    /// <summary>Returns the revision of this point by the store's history, or null if no point was named.</summary>
    public async Task<long?> RevisionInAsync(ILoomStore store, CancellationToken token) =>
        Time is { } time ? (await store.RevisionAtAsync(time, token)).Number : Revision;
}
