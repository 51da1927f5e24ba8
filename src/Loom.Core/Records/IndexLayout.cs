using System.Text.RegularExpressions;
using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>An index as this process has declared it.</summary>
/// <param name="definition">What the store keeps about it.</param>
/// <param name="valuesOfStored">Reads a stored record, and runs the selector on it.</param>
internal sealed partial class IndexLayout(IndexDefinition definition, Func<KeyValue, IndexValues> valuesOfStored)
{
    public IndexDefinition Definition => definition;

    public string Name => definition.Name;

    /// <inheritdoc cref="IndexDefinition.Id"/>
    public string Id { get; } = definition.Id;

    /// <summary>A query has met an entry that the selector does not give, so the whole index should be checked.</summary>
    public bool IsSuspect { get; set; }

    /// <summary>
    /// The source text of a selector without what cannot change its result: white space, the name of a single parameter, and
    /// the operator that forgives null. So <c>user => user.Email!</c> and <c>u => u.Email</c> are the same index.
    /// </summary>
    public static string Normalize(string? source)
    {
        string text = source ?? "";
        string parameter = "";
        if (Lambda().Match(text) is { Success: true } lambda)
        {
            parameter = lambda.Groups["parameter"].Value;
            text = text[lambda.Length..];
        }

        return Token()
            .Replace(text, token => token.Groups["ignored"].Success ? ""
                : token.Groups["name"].Value == parameter && parameter != "" ? "_"
                : token.Value);
    }

    /// <exception cref="LoomException">UnreadableRecord, also if the selector throws. OutdatedMap: it has a higher version.</exception>
    public IndexValues ValuesOf(KeyValue record) => valuesOfStored(record);

    /// <summary>Returns null if this process cannot read the record, or its selector throws.</summary>
    public IndexValues? TryValuesOf(KeyValue record)
    {
        try
        {
            return valuesOfStored(record);
        }
        catch (LoomException error) when (error.Code is LoomErrorCode.UnreadableRecord or LoomErrorCode.OutdatedMap)
        {
            return null;
        }
    }

    [GeneratedRegex(@"^\s*(static\s+)?\(?\s*([\w.<>?\[\]]+\s+)?(?<parameter>\w+)\s*\)?\s*=>")]
    private static partial Regex Lambda();

    [GeneratedRegex(
        """
            "(\\.|[^"\\])*"|'(\\.|[^'\\])*'|(?<ignored>\s+|(?<=[\w)\]])!(?!=))|\.\s*\w+|(?<name>\w+)
            """
    )]
    private static partial Regex Token();
}
