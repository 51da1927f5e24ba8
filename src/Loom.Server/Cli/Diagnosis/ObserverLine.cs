using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>What <c>loom status</c> says of observers. No list holds them: each member counts those that it feeds.</summary>
internal static class ObserverLine
{
    /// <summary>Null: the members that responded feed none.</summary>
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
