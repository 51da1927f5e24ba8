using Loom.Platform;

namespace Loom.AspNetCore.Calls.Admission;

/// <summary>
/// Allows each account one log line of a kind in ten seconds, so that a caller can neither fill the disk nor hide the
/// lines about others. Accounts share a fixed number of throttles by their hash, which also bounds all lines together.
/// </summary>
internal sealed class AccountLines
{
    private readonly LogThrottle[] throttles = [.. Enumerable.Range(0, 256).Select(_ => LogThrottle.EveryTenSeconds())];

    public bool TryTake(Account account, int kind = 0) =>
        throttles[(uint)HashCode.Combine(account, kind) % throttles.Length].TryTake();
}
