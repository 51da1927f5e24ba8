using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>
/// Builds the line about observers in <c>loom status</c>. The cluster has no list of observers, so each member counts
/// those that it feeds.
/// </summary>
internal static class ObserverLine
{
    /// <summary>
    /// Returns the line of <c>loom status</c> that counts the observers which each member feeds, or null if the members
    /// that responded feed none.
    /// </summary>
    public static string? Of(IReadOnlyList<MemberReport> responses)
    {
        string[] sources =
        [
            .. responses.Where(own => own.Observers > 0).Select(own => $"{own.Name} feeds {own.Observers}"),
        ];
        return sources.Length == 0
            ? null
            : $"Observers: {responses.Sum(own => own.Observers)} ({string.Join(", ", sources)}).";
    }
}
