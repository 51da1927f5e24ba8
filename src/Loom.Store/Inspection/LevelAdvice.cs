namespace Loom.Store.Inspection;

/// <summary>
/// Works out from the members' reports whether the cluster's feature level can be raised. <c>loom status</c> and
/// <c>loom doctor</c> both use it.
/// </summary>
internal static class LevelAdvice
{
    /// <summary>Returns the higher feature level that all members support, or null if there is none.</summary>
    /// <param name="responses">The reports of the members that have responded.</param>
    public static int? Possible(IReadOnlyList<MemberReport> responses)
    {
        // A disconnected member supports no level here, because it may be returning to the older version.
        int spoken = responses
            .SelectMany(response => response.Members)
            .GroupBy(seen => seen.Id, seen => seen.Connected ? seen.ProtocolVersion : 0)
            .Select(versions => versions.Max())
            .DefaultIfEmpty()
            .Min();
        return spoken > 0 && spoken > responses.Max(response => response.FeatureLevel) ? spoken : null;
    }

    /// <summary>
    /// Returns a text that names the cluster's feature level, the higher one that all members support, and the members
    /// whose observers must be upgraded before a raise.
    /// </summary>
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
