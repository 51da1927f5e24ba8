using System.Buffers.Text;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;

namespace Loom.Core.Model;

/// <summary>Reads single values from a record's JSON and from its key, and writes them as an index or a key holds them.</summary>
/// <remarks>No conversion depends on the culture or the time zone of the process.</remarks>
internal static class StoredScalars
{
    /// <summary>Reads JSON that is not null as a value of the term's form.</summary>
    /// <exception cref="FormatException">The JSON has another type.</exception>
    public static Scalar Read(Term term, in Scalar json)
    {
        json.Require(ScalarKind.Json);
        ReadOnlySpan<byte> bytes = json.Bytes;
        return bytes is not [(byte)'"', ..] ? ReadUnquoted(term, bytes)
            : term.FormKind == ScalarKind.Text ? ReadText(json)
            : term.FormKind == ScalarKind.Time ? ReadTime(bytes)
            : ReadQuoted(term, json);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static Scalar ReadQuoted(Term term, in Scalar json) =>
        term.FormKind switch
        {
            ScalarKind.Integer when term.Numbers is { } numbers => StoredEnums.NumberOf(ReadText(json), numbers),
            ScalarKind.Integer or ScalarKind.Decimal => ReadUnquoted(term, ReadText(json).Bytes),
            ScalarKind.Guid => Scalar.Of(Guid.Parse(ReadText(json).Bytes)),
            ScalarKind.Null => throw new FormatException("A term reads a value of no known form."),
            _ => Rounded(term, ScalarText.Parse(term.FormKind, Encoding.UTF8.GetString(ReadText(json).Bytes))),
        };

    /// <summary>Reads a JSON string. One without escapes is not copied.</summary>
    public static Scalar ReadText(in Scalar json)
    {
        ReadOnlySpan<byte> bytes = json.Bytes;
        if (bytes is not [(byte)'"', .., (byte)'"'])
        {
            throw new FormatException("The JSON value is no string.");
        }

        if (!bytes.Contains((byte)'\\'))
        {
            return json.Slice(ScalarKind.Text, 1, bytes.Length - 2);
        }

        Utf8JsonReader reader = new(bytes);
        reader.Read();
        byte[] text = new byte[bytes.Length];
        return Scalar.OfText(text.AsMemory(0, reader.CopyString(text)));
    }

    /// <summary>Reads a JSON string as a time. One without an offset counts as UTC, where .NET would take the local zone.</summary>
    public static Scalar ReadTime(ReadOnlySpan<byte> json)
    {
        const int DateBytes = 11;
        Utf8JsonReader reader = new(json);
        reader.Read();

        // Serializers write the plus of an offset as an escape.
        bool mayHaveOffset = json.Length > DateBytes && json[DateBytes..].ContainsAny("+-\\"u8);
        if (!mayHaveOffset)
        {
            return Scalar.Of(reader.GetDateTime());
        }

        bool lacksOffset = reader.ValueIsEscaped && reader.GetDateTime().Kind != DateTimeKind.Local;
        return lacksOffset ? Scalar.Of(reader.GetDateTime()) : Scalar.Of(reader.GetDateTimeOffset());
    }

    /// <summary>Reads the part of a record's id that a term names.</summary>
    public static Scalar ReadKey(Term term, in Scalar id)
    {
        int start = 0;
        for (int part = 0; part < term.Position; part++)
        {
            int separator = id.Bytes[start..].IndexOf((byte)0);
            start += separator >= 0 ? separator + 1 : throw new FormatException("The key has too few parts.");
        }

        int length = id.Bytes[start..].IndexOf((byte)0);
        Scalar text = id.Slice(ScalarKind.Text, start, length >= 0 ? length : id.Length - start);
        return term.FormKind switch
        {
            ScalarKind.Text when !text.Bytes.Contains((byte)1) => text,
            ScalarKind.Text => Scalar.Of((string)KeyPart.Read(typeof(string), ScalarText.Format(text))),
            ScalarKind.Integer when text.Bytes is [(byte)'-', ..] => Scalar.Of(
                (long)KeyPart.Read(typeof(long), ScalarText.Format(text))
            ),
            ScalarKind.Integer => ReadUnquoted(term, text.Bytes),
            ScalarKind.Bool or ScalarKind.Guid or ScalarKind.Date or ScalarKind.Time => ScalarText.Parse(
                term.FormKind,
                ScalarText.Format(text)
            ),
            _ => throw new FormatException("A term reads a key of no known form."),
        };
    }

    /// <summary>Returns the bytes under which an index holds a value. They sort as <see cref="Scalar.Compare"/> does.</summary>
    public static byte[] WriteIndexed(in Scalar value) =>
        value.Kind == ScalarKind.Text ? TextOrder.Encode(value.Bytes) : WriteKey(value);

    /// <summary>Returns the bytes of a value as a part of a record's key (<see cref="KeyPart"/>).</summary>
    public static byte[] WriteKey(in Scalar value)
    {
        // Most indexed numbers are these, and apply encodes them at each put. So they need neither a box nor a string.
        if (value.Kind == ScalarKind.Integer && value.Integer >= 0)
        {
            return KeyPart.WriteUnsigned(checked((ulong)value.Integer));
        }

        if (value.Kind == ScalarKind.Time)
        {
            return KeyPart.WriteTime(value.Ticks);
        }

        if (value.Kind == ScalarKind.Guid)
        {
            byte[] text = new byte[36];
            _ = value.Guid.TryFormat(text, out _, "D");
            return text;
        }

        object? boxed = value.Kind switch
        {
            ScalarKind.Null => null,
            ScalarKind.Bool => value.IsTrue,
            ScalarKind.Integer => checked((long)value.Integer),
            ScalarKind.Decimal => value.Decimal,
            ScalarKind.Double => value.Double,
            ScalarKind.Date => DateOnly.FromDateTime(value.Clock),
            ScalarKind.Duration => new TimeSpan(value.Ticks),
            ScalarKind.TimeOfDay => new TimeOnly(value.Ticks),
            ScalarKind.Text => ScalarText.Format(value),
            _ => throw new FormatException("An object or a list cannot be indexed."),
        };
        return Encoding.UTF8.GetBytes(boxed is null ? KeyPart.Null : KeyPart.Write(boxed.GetType(), boxed));
    }

    private static Scalar Rounded(Term term, in Scalar value) =>
        term.Form == KeyForms.Float ? Scalar.Of((float)value.Double) : value;

    /// <summary>Reads a short number such as 19.90, as most prices are, several times faster than .NET's general parser.</summary>
    private static bool TryReadPlainDecimal(ReadOnlySpan<byte> bytes, out decimal number)
    {
        const int MaxDigits = 18;
        number = 0;
        ulong digits = 0;
        int point = -1;
        for (int i = 0; i < bytes.Length; i++)
        {
            if (i < MaxDigits && char.IsAsciiDigit((char)bytes[i]))
            {
                digits = (10 * digits) + (ulong)(bytes[i] - '0');
            }
            else if (bytes[i] == '.' && point < 0 && i > 0)
            {
                point = i;
            }
            else
            {
                return false;
            }
        }

        number = new(
            (int)digits,
            (int)(digits >> 32),
            0,
            isNegative: false,
            scale: (byte)(point < 0 ? 0 : bytes.Length - 1 - point)
        );
        return !bytes.IsEmpty;
    }

    private static Scalar ReadUnquoted(Term term, ReadOnlySpan<byte> bytes) =>
        term.FormKind switch
        {
            ScalarKind.Integer when Utf8Parser.TryParse(bytes, out long number, out int used) && used == bytes.Length =>
                Scalar.Of(number),
            ScalarKind.Integer => Scalar.Of((Int128)ulong.Parse(bytes, CultureInfo.InvariantCulture)),
            ScalarKind.Decimal when TryReadPlainDecimal(bytes, out decimal plain) => Scalar.Of(plain),
            ScalarKind.Decimal
                when Utf8Parser.TryParse(bytes, out decimal number, out int used) && used == bytes.Length => Scalar.Of(
                number
            ),
            ScalarKind.Double when term.Form == KeyForms.Float => Scalar.Of(
                float.Parse(bytes, NumberStyles.Float, CultureInfo.InvariantCulture)
            ),
            ScalarKind.Double => Scalar.Of(double.Parse(bytes, NumberStyles.Float, CultureInfo.InvariantCulture)),
            ScalarKind.Bool when bytes.SequenceEqual("true"u8) => Scalar.Of(true),
            ScalarKind.Bool when bytes.SequenceEqual("false"u8) => Scalar.Of(false),
            _ => throw new FormatException($"The JSON value is no {term.Form}."),
        };
}
