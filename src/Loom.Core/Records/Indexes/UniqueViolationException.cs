namespace Loom;

/// <summary>
/// Two records have the same value in a unique index (<see cref="LoomErrorCode.UniqueViolation"/>). If a write throws
/// it, nothing was applied. Look at <see cref="IndexName"/> to tell the user which field is taken.
/// </summary>
/// <example>
/// <code>
/// LoomMap&lt;long, string&gt; emails = store.Map&lt;long, string&gt;("emails");
/// emails.AddIndex("email", email => email, unique: true);
/// try
/// {
///     await emails.InsertAsync(7, "ann@example.com");
/// }
/// catch (UniqueViolationException taken) when (taken.IndexName == "email")
/// {
///     Console.WriteLine("This address has an account already.");
/// }
/// </code>
/// </example>
public sealed class UniqueViolationException : LoomException
{
    internal UniqueViolationException(
        string message,
        string mapName,
        string indexName,
        IReadOnlyList<IReadOnlyList<object>> keys
    )
        : base(LoomErrorCode.UniqueViolation, message)
    {
        MapName = mapName;
        IndexName = indexName;
        Duplicates = keys;
    }

    /// <summary>The name of the map.</summary>
    public string MapName { get; }

    /// <summary>The name of the index, as it was given to <c>AddIndex</c>.</summary>
    public string IndexName { get; }

    /// <summary>
    /// For each value, the keys of the records that share it, boxed in the map's key type. A write has one such group:
    /// its own record, and then the other one. A rebuild has all groups, up to 100,000 records.
    /// </summary>
    public IReadOnlyList<IReadOnlyList<object>> Duplicates { get; }
}
