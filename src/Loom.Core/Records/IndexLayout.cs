using System.Text.RegularExpressions;
using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>An index as this process has declared it.</summary>
/// <param name="definition">What the store keeps about it.</param>
/// <param name="selector">The typed function that gives the values of a record. Only its map knows the type, and calls it.</param>
/// <param name="valuesOfStored">Reads a stored record, and runs the selector on it.</param>
internal sealed partial class IndexLayout(
    IndexDefinition definition,
    Delegate selector,
    Func<KeyValue, IndexValues> valuesOfStored
)
{
    public IndexDefinition Definition => definition;

    public string Name => definition.Name;

    public Delegate Selector => selector;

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

    /// <summary>Whether an error of <see cref="ValuesOf"/> says that a record must be corrected before it can be indexed.</summary>
    public static bool HasNoValues(LoomException error) =>
        error.Code is LoomErrorCode.UnreadableRecord or LoomErrorCode.RequestTooLarge;

    /// <summary>Returns null if this process cannot read the record, its selector throws, or its values are too large.</summary>
    /// <param name="record">The stored record.</param>
    /// <param name="fault">What is wrong with it. A higher version is no fault, because a newer process will index it.</param>
    public IndexValues? TryValuesOf(KeyValue record, out LoomException? fault)
    {
        fault = null;
        try
        {
            return valuesOfStored(record);
        }
        catch (LoomException error) when (HasNoValues(error) || error.Code == LoomErrorCode.OutdatedMap)
        {
            fault = HasNoValues(error) ? error : null;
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
