namespace Loom.Core.Records;

/// <summary>
/// The key of a record for an error message. Its prefix and its id are joined only if an error occurs, so a successful
/// read does not allocate the text.
/// </summary>
internal readonly record struct KeyName(string Prefix, string Id)
{
    public static implicit operator KeyName(string key) => new("", key);

    public override string ToString() => Prefix + Id;
}
