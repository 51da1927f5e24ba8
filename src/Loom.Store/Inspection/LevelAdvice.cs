namespace Loom.Store.Inspection;

/// <summary>What the reports of the members say about a raise of the feature level. Status and doctor share it.</summary>
internal static class LevelAdvice
{
    /// <summary>The level to which the cluster could rise, as far as its members go. Null: none.</summary>
    /// <param name="responses">What each member says that responds.</param>
    public static int? Possible(IReadOnlyList<MemberReport> responses)
    {
        // A member that is away may be on its way back to the older version.
        int spoken = responses
            .SelectMany(response => response.Members)
            .GroupBy(seen => seen.Id, seen => seen.Connected ? seen.ProtocolVersion : 0)
            .Select(versions => versions.Max())
            .DefaultIfEmpty()
            .Min();
        return spoken > 0 && spoken > responses.Max(response => response.FeatureLevel) ? spoken : null;
    }

    /// <summary>Where the cluster stands, and which observers must be upgraded first.</summary>
    public static string Describe(int possible, IReadOnlyList<MemberReport> responses)
    {
        string[] feeding =
        [
            .. responses.Where(one => one.ObserverLevel > 0 && one.ObserverLevel < possible).Select(one => one.Name),
        ];
        string state =
            $"All members speak the feature level {possible}, and the cluster has level {responses.Max(one => one.FeatureLevel)}.";
        return feeding.Length == 0
            ? state
            : $"{state} Upgrade the older observers of {string.Join(", ", feeding)} before a raise.";
    }
}
