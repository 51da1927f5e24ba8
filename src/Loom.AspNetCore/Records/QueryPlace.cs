using Loom.Core.Model;
using Loom.Core.Shapes;

namespace Loom.AspNetCore.Records;

/// <summary>What a piece of a written query stands for: a place in a record's JSON, or a single value.</summary>
/// <param name="Term">The term that gives its JSON or its value.</param>
/// <param name="Type">What the map's shape says about it, or null if that says nothing.</param>
internal sealed record QueryPlace(Term Term, TypeShape? Type = null)
{
    /// <summary>The form of a single value (<see cref="KeyForms"/>). It is null for JSON that has not been read yet.</summary>
    public string? Form { get; init; }

    /// <summary>The type that the newest class stores here, as <see cref="ShapeForms"/> names it, or null.</summary>
    public string? StoredForm => Type?.Forms[^1].TrimEnd('?').Replace(" as text", "", StringComparison.Ordinal);

    /// <summary>Whether only the records can tell what is stored here.</summary>
    public bool IsUntyped => Form is null && StoredForm is null or ShapeForms.Any or ShapeForms.Converted;

    public bool IsEnum => StoredForm is ShapeForms.EnumByName or ShapeForms.EnumByNumber;

    public static QueryPlace Of(Term value, string form) => new(value) { Form = form };

    /// <summary>Returns the form in which a term reads the stored type, or null if that is no single value.</summary>
    public string? FormToRead() =>
        StoredForm is null ? null : KeyFormOf(StoredForm) ?? (IsEnum ? KeyForms.Integer : null);

    /// <summary>Returns the form in which a term reads a stored type other than an enum, or null if that is no single value.</summary>
    public static string? KeyFormOf(string storedForm) =>
        storedForm switch
        {
            nameof(String) or nameof(Char) or nameof(Uri) => KeyForms.String,
            nameof(Boolean) => KeyForms.Bool,
            nameof(Guid) => KeyForms.Guid,
            nameof(DateOnly) => KeyForms.Date,
            nameof(DateTime) or nameof(DateTimeOffset) => KeyForms.Time,
            nameof(Decimal) => KeyForms.Decimal,
            nameof(Double) => KeyForms.Double,
            nameof(Single) => KeyForms.Float,
            nameof(TimeSpan) => KeyForms.Duration,
            nameof(TimeOnly) => KeyForms.TimeOfDay,
            _ => ShapeForms.IsInteger(storedForm) ? KeyForms.Integer : null,
        };
}
