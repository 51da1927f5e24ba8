using System.Collections;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>Builds the functions that turn the stored values of a source's column into those of the target.</summary>
/// <param name="target">The target.</param>
/// <param name="noteLoss">Is called for each value that the target cannot store exactly.</param>
internal sealed class ValueConversion(CopyEnd target, Action noteLoss)
{
    /// <summary>Returns the conversion of a column that is no document.</summary>
    public Func<object?, object?> OfStored(RelationalTypeMapping from, RelationalTypeMapping to)
    {
        // A converter may hash or encrypt, so its result is copied as it is. Providers differ in their JSON for a list.
        if (to.ElementTypeMapping is null && AreSame(from.Converter, to.Converter))
        {
            return static value => value;
        }

        Func<object, object> fitElements = to.ElementTypeMapping is null ? static value => value : FitOf(to);
        return stored =>
        {
            object? model =
                from.ElementTypeMapping is not null && stored is "null" ? null
                : from.Converter is { } reader ? reader.ConvertFromProvider(stored)
                : stored;
            model = model is null ? null : fitElements(model);
            if (to.Converter is not { } writer)
            {
                return model;
            }

            object? converted = writer.ConvertToProvider(model);

            // A converter that only one model has may round, as from decimal to double.
            if (model is ValueType && !IsExact(model, writer.ConvertFromProvider(converted)))
            {
                noteLoss();
            }

            return converted;
        };
    }

    /// <summary>Returns the function that rounds a value of the application, or the elements of a list, for a mapping.</summary>
    public Func<object, object> FitOf(RelationalTypeMapping mapping)
    {
        if (mapping.ElementTypeMapping is not RelationalTypeMapping element)
        {
            return Noting(target.FitOf(mapping));
        }

        Func<object, object> fit = FitOf(element);
        return value =>
        {
            // The list was just read, so nothing else has it.
            if (value is IList { IsReadOnly: false } list and not Array { Rank: > 1 })
            {
                for (int i = 0; i < list.Count; i++)
                {
                    list[i] = list[i] is { } item ? fit(item) : null;
                }
            }

            return value;
        };
    }

    /// <summary>Makes a function that rounds values report its losses.</summary>
    public Func<object, object> Noting(Func<object, object> fit) =>
        value =>
        {
            // Only the instant of a local time was stored.
            object fitted = fit(value is DateTime { Kind: DateTimeKind.Local } time ? time.ToUniversalTime() : value);
            if (value is ValueType && !IsExact(value, fitted))
            {
                noteLoss();
            }

            return fitted;
        };

    private static bool IsExact(object value, object? other) =>
        (value is not DateTimeOffset && value.Equals(other)) || ValueText.Of(value) == ValueText.Of(other);

    /// <summary>Each model has its own instance of a converter, so only their code can be compared.</summary>
    private static bool AreSame(ValueConverter? left, ValueConverter? right) =>
        left?.ProviderClrType == right?.ProviderClrType
        && left?.ConvertToProviderExpression.ToString() == right?.ConvertToProviderExpression.ToString();
}
