namespace Loom.Core.Model;

/// <summary>
/// The names of the ways in which a part of a key is written (<see cref="KeyPart"/>). The definition of an index stores
/// them, so that a changed type is noticed, and so that a tool without the application's types can read the entries.
/// </summary>
internal static class KeyForms
{
    public const string Integer = "integer";
    public const string String = "string";
    public const string Bool = "bool";
    public const string Guid = "guid";
    public const string Date = "date";
    public const string Time = "time";
    public const string Decimal = "decimal";
    public const string Double = "double";
    public const string Float = "float";
    public const string Duration = "duration";
    public const string TimeOfDay = "time-of-day";
}
