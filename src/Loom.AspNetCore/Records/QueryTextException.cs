namespace Loom.AspNetCore.Records;

/// <summary>Says that a filter or a sort which a person has written is malformed, or does not fit the map.</summary>
internal sealed class QueryTextException(string problem, string fix) : FormatException(problem)
{
    /// <summary>How to write it.</summary>
    public string Fix => fix;
}
