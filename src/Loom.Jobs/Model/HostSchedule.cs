using System.Security.Cryptography;
using Loom.Core.Records;

namespace Loom.Jobs;

/// <summary>A schedule as this process has defined it with <c>AddJobSchedule</c>.</summary>
/// <param name="Schedule">The definition, which may be older than the stored one.</param>
/// <param name="CanRead">Returns whether the type of this definition's payload can hold another payload whole.</param>
internal sealed record HostSchedule(JobSchedule Schedule, Func<ReadOnlyMemory<byte>, bool> CanRead)
{
    /// <summary>Returns the text by which a worker tells the others that it has a schedule with this payload.</summary>
    public static string MarkOf(JobSchedule schedule) =>
        Convert.ToHexStringLower(SHA256.HashData([.. KeyText.Bytes(schedule.Name), 0, .. schedule.Payload.Span]), 0, 8);
}
