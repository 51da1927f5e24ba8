namespace Loom.EntityFrameworkCore.Model;

/// <summary>What one query or write may take.</summary>
/// <param name="Timeout">How long it may compute, and how long it may wait for a lock.</param>
/// <param name="MaxBytes">How much memory it may hold.</param>
/// <param name="Token">Is cancelled when the caller has left.</param>
internal readonly record struct CommandLimits(TimeSpan Timeout, long MaxBytes, CancellationToken Token)
{
    public const int DefaultSeconds = 30;

    /// <summary>Converts a command's timeout, for which 0 means none. A timer takes at most 49 days.</summary>
    public static TimeSpan TimeoutOf(int? seconds) =>
        seconds is 0 or > 40 * 86_400 ? TimeSpan.FromDays(40) : TimeSpan.FromSeconds(seconds ?? DefaultSeconds);
}
