namespace Loom.Store.Access;

/// <summary>
/// Tells the application's own work from the requests that it serves. Its own work is the code after <c>AddLoom</c>, the
/// hosted services, and all tasks and timers that those start.
/// </summary>
/// <remarks>
/// An exception in that work ends the process. If its calls timed out during a long load, the application would end
/// at each start. The mark flows with the execution context, which a web server does not pass on to its requests.
/// </remarks>
internal static class HostWork
{
    private static readonly AsyncLocal<bool> Mark = new();

    public static bool IsCurrent => Mark.Value;

    /// <summary>Marks the rest of the calling async method, with all that it starts.</summary>
    public static void Enter() => Mark.Value = true;
}
