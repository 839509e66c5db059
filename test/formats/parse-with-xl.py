#!/usr/bin/env python3
"""Usage: parse-with-xl.py KEY...

Parses a JSON list of domain config files with xl's parser (libxlutil), and prints the keys and disks of each. Works
without Xen.
"""
import ctypes
import json
import sys

xlu = ctypes.CDLL('libxlutil.so')
xlu.xlu_cfg_init.restype = ctypes.c_void_p
xlu.xlu_cfg_get_listitem2.restype = ctypes.c_void_p
stderr = ctypes.c_void_p.in_dll(ctypes.CDLL(None), 'stderr')


class Disk(ctypes.Structure):
    """The leading fields of libxl_device_disk (libxl_types.idl), with padding for the rest."""
    _fields_ = [
        ('backend_domid', ctypes.c_uint32), ('backend_domname', ctypes.c_char_p), ('path', ctypes.c_char_p),
        ('device', ctypes.c_char_p), ('backend', ctypes.c_int), ('format', ctypes.c_int), ('script', ctypes.c_char_p),
        ('removable', ctypes.c_int), ('readwrite', ctypes.c_int), ('is_cdrom', ctypes.c_int),
        ('rest', ctypes.c_char * 512),
    ]


def parse_disk(config, text):
    disk = Disk()
    if xlu.xlu_disk_parse(config, 1, ctypes.byref(ctypes.c_char_p(text)), ctypes.byref(disk)):
        return None
    numbers = {name: getattr(disk, name) for name in ('backend', 'format', 'readwrite', 'is_cdrom')}
    texts = {name: (getattr(disk, name) or b'').decode() for name in ('path', 'device', 'script')}
    return {**texts, **numbers}


def read_list(config, items):
    values = []
    while item := ctypes.c_void_p(xlu.xlu_cfg_get_listitem2(items, len(values))):
        text, nested = ctypes.c_char_p(), ctypes.c_void_p()
        if xlu.xlu_cfg_value_get_list(config, item, ctypes.byref(nested), 1) == 0:
            values.append(read_list(config, nested))
        else:
            xlu.xlu_cfg_value_get_string(config, item, ctypes.byref(text), 1)
            values.append(text.value.decode())
    return values


def read_value(config, key):
    """Returns None if the key is not set."""
    text, items = ctypes.c_char_p(), ctypes.c_void_p()
    if xlu.xlu_cfg_get_string(config, key.encode(), ctypes.byref(text), 1) == 0:
        return text.value.decode()
    if xlu.xlu_cfg_get_list(config, key.encode(), ctypes.byref(items), None, 1) == 0:
        return read_list(config, items)
    return None


def read_number(config, key):
    number = ctypes.c_long()
    return None if xlu.xlu_cfg_get_long(config, key.encode(), ctypes.byref(number), 1) else number.value


def parse_config(text):
    """Returns None if xl rejects the file."""
    config = ctypes.c_void_p(xlu.xlu_cfg_init(stderr, b'domain'))
    if xlu.xlu_cfg_readdata(config, text, len(text)):
        return None
    disks = read_value(config, 'disk')
    specs = [spec for spec in disks if isinstance(spec, str)] if isinstance(disks, list) else []
    return {
        'values': {key: value for key in sys.argv[1:] if (value := read_value(config, key)) is not None},
        'numbers': {key: value for key in sys.argv[1:] if (value := read_number(config, key)) is not None},
        'disks': [parse_disk(config, spec.encode()) for spec in specs],
    }


json.dump([parse_config(text.encode()) for text in json.load(sys.stdin)], sys.stdout)
