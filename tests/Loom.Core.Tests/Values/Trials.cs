using System.Text;
using System.Text.Json;
using Loom.Core.Records;
using NUnit.Framework;

namespace Loom.Core.Tests.Values;

/// <summary>Writes and reads values with the default JSON, unless a call names another serializer.</summary>
internal static class Trials
{
    public static T Copy<T>(T value, ILoomSerializer<T>? serializer = null)
    {
        serializer ??= LoomSerializer.Json<T>();
        return serializer.Deserialize(serializer.Write(value));
    }

    public static string Json<T>(T value) => Encoding.UTF8.GetString(LoomSerializer.Json<T>().Serialize(value));

    public static T Read<T>(string json) => LoomSerializer.Json<T>().Deserialize(Encoding.UTF8.GetBytes(json));

    /// <summary>Whether production would store a value without reading it back.</summary>
    public static bool IsSkipped<T>(T value)
    {
        byte[] bytes;
        try
        {
            bytes = JsonSerializer.SerializeToUtf8Bytes(value, JsonDefaults.Options);
        }
        catch (Exception)
        {
            return false;
        }

        return ((JsonValues<T>)LoomSerializer.Json<T>()).Format.IsCertain(value!, bytes);
    }

    /// <summary>The default JSON refuses the value, also in production.</summary>
    public static void RequireRefusal<T>(T value, string path, string advice)
    {
        RequireRefusal(LoomSerializer.Json<T>(), value, path, advice);
        Assert.That(IsSkipped(value), Is.False, "production would not read it back");
    }

    public static void RequireRefusal<T>(ILoomSerializer<T> serializer, T value, string path, string advice) =>
        Assert.That(
            () => serializer.Write(value),
            Throws
                .TypeOf<NotSupportedException>()
                .With.Message.StartsWith($"{path} would not come back")
                .And.Message.Contains("Nothing was applied.")
                .And.Message.Contains(advice)
        );
}
