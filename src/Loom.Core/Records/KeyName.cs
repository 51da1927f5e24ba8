namespace Loom.Store.Records;

/// <summary>The key of a record for the message of an error. Its two parts are joined only if there is one.</summary>
internal readonly record struct KeyName(string Prefix, string Id)
{
    public static implicit operator KeyName(string key) => new("", key);

    public override string ToString() => Prefix + Id;
}
