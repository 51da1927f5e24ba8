namespace Loom.AspNetCore.Records;

/// <summary>Says that a text which a person has written is no value of an index.</summary>
internal sealed class IndexValueException(string problem, string fix) : FormatException(problem)
{
    /// <summary>How to write the value.</summary>
    public string Fix => fix;
}
