using System.Text.RegularExpressions;
using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// One index as this process has declared it: its definition, and the selector that computes the indexed values of a
/// record.
/// </summary>
/// <param name="definition">What the store keeps about the index.</param>
/// <param name="selector">The typed function that returns the indexed values of a record. Only the map knows its type,
/// and calls it.</param>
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

    /// <summary>
    /// Whether an entry was found that the selector does not return for its record, so that the whole index should be
    /// checked.
    /// </summary>
    public bool IsSuspect { get; set; }

    /// <summary>
    /// Returns the source text of a selector without the parts that cannot change its result: white space, the name of
    /// a single parameter, and the null-forgiving operator. So <c>user =&gt; user.Email!</c> and <c>u =&gt; u.Email</c>
    /// are the same index.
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

        return Token().Replace(text, NormalizeToken);

        string NormalizeToken(Match token)
        {
            if (token.Groups["ignored"].Success)
            {
                return "";
            }

            bool isParameter = parameter != "" && token.Groups["name"].Value == parameter;
            return isParameter ? "_" : token.Value;
        }
    }

    /// <summary>Returns the values that a stored record has in this index.</summary>
    /// <exception cref="LoomException">UnreadableRecord, also if the selector throws. OutdatedMap, if the record has a
    /// higher version than the map.</exception>
    public IndexValues ValuesOf(KeyValue record) => valuesOfStored(record);

    /// <summary>
    /// Returns whether an error of <see cref="ValuesOf"/> means that the record must be corrected before it can be
    /// indexed.
    /// </summary>
    public static bool HasNoValues(LoomException error) =>
        error.Code is LoomErrorCode.UnreadableRecord or LoomErrorCode.RequestTooLarge;

    /// <summary>
    /// Returns the values that a stored record has in this index. It returns null if this process cannot read the
    /// record, the selector throws, or the values are too large.
    /// </summary>
    /// <param name="record">The stored record.</param>
    /// <param name="fault">What is wrong with the record, or null. A higher version is no fault, because a newer
    /// process will index the record.</param>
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
